FROM cases-packages:bookworm AS packages
COPY collect /
RUN /collect /out/redis /usr/bin/redis-server /usr/bin/redis-cli && \
    /collect /out/tools /usr/bin/sqlite3 /usr/sbin/nginx && \
    /collect /out/maria /usr/sbin/mariadbd /usr/bin/mariadb /usr/bin/mariadb-dump /usr/bin/mariadb-admin /usr/bin/mariadb-install-db \
        /usr/bin/my_print_defaults /usr/bin/resolveip /usr/share/mysql

FROM scratch AS redis
COPY --from=packages /out/redis /
WORKDIR /data
CMD ["redis-server"]

FROM scratch AS tools
COPY --from=packages /out/tools /
COPY notes /bin/
RUN mkdir -p /var/lib/nginx /var/log/nginx /data
CMD ["notes"]

FROM scratch AS maria
COPY --from=packages /out/maria /
COPY setting start-maria /bin/
RUN mkdir -p /var/lib/mysql /run/mysqld && chown mysql:mysql /var/lib/mysql /run/mysqld
USER mysql
VOLUME /var/lib/mysql
CMD ["start-maria"]
