FROM cases-packages:bookworm AS packages
COPY collect /
RUN pg=/usr/lib/postgresql/15 && \
    /collect /out/redis /usr/bin/redis-server /usr/bin/redis-cli && \
    /collect /out/tools /usr/bin/sqlite3 /usr/sbin/nginx && \
    /collect /out/maria /usr/sbin/mariadbd /usr/bin/mariadb /usr/bin/mariadb-dump /usr/bin/mariadb-admin /usr/bin/mariadb-install-db \
        /usr/bin/my_print_defaults /usr/bin/resolveip /usr/share/mysql && \
    /collect /out/pg $pg/bin/postgres $pg/bin/initdb $pg/bin/psql $pg/bin/pg_dump $pg/bin/pg_isready \
        $pg/bin/pg_dumpall $pg/bin/pg_restore $pg/bin/pg_basebackup $pg/bin/pg_ctl $pg/lib/amcheck.so $pg/lib/libpqwalreceiver.so \
        $pg/lib/plpgsql.so $pg/lib/dict_snowball.so /usr/share/postgresql/15 /usr/share/zoneinfo/UTC /usr/bin/locale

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

# Same paths, VOLUME and stop signal as the official postgres images up to 17.
FROM scratch AS pg
COPY --from=packages /out/pg /
COPY setting start-pg /bin/
RUN mkdir -p /var/lib/postgresql/data /run/postgresql && chown -R postgres:postgres /var/lib/postgresql /run/postgresql && \
    chmod 700 /var/lib/postgresql/data && ln -s /run /var/run
ENV PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin PGDATA=/var/lib/postgresql/data
USER postgres
VOLUME /var/lib/postgresql/data
STOPSIGNAL SIGINT
CMD ["start-pg"]
