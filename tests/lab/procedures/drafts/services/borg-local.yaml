location:
  source_directories: [/mnt/source]
  repositories: [/mnt/repository]
hooks:
  postgresql_databases:
    - {name: app, hostname: users, username: postgres, password: example}
retention:
  keep_daily: 7
