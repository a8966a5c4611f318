FROM shop-packages:trixie AS packages
COPY collect /
RUN pg=/usr/lib/postgresql/17 && find /usr/lib/python3* -name __pycache__ -prune -exec rm -r {} + && \
    /collect /out/proxy /usr/sbin/nginx && \
    /collect /out/app /usr/bin/python3 /usr/lib/python3.13 /usr/lib/python3/dist-packages/psycopg2 && \
    /collect /out/db $pg/bin/postgres $pg/bin/initdb $pg/bin/psql $pg/bin/pg_dump $pg/bin/pg_isready $pg/lib/amcheck.so \
        $pg/lib/plpgsql.so $pg/lib/dict_snowball.so /usr/share/postgresql/17 /usr/share/zoneinfo/UTC /usr/bin/locale

FROM scratch AS proxy
COPY --from=packages /out/proxy /
RUN mkdir -p /var/lib/nginx
CMD ["nginx", "-g", "daemon off;"]

FROM scratch AS app
COPY --from=packages /out/app /
COPY app.py /
RUN chmod 644 /app.py && install -d -o www-data -g www-data /uploads
USER www-data
CMD ["python3", "/app.py"]

FROM scratch AS db
COPY --from=packages /out/db /
COPY start-postgres /bin/
RUN chmod 755 /bin/start-postgres && install -d -m 700 -o postgres -g postgres /data /run/postgresql && \
    mkdir /var && ln -s /run /var/run
ENV PATH=/usr/lib/postgresql/17/bin:/usr/bin:/bin PGDATA=/data/17
USER postgres
STOPSIGNAL SIGINT
CMD ["start-postgres"]
