location:
  source_directories: [/mnt/source/uploads]  # with a database hook, borgmatic enters no other mount
  repositories: [/mnt/repository]
hooks:
  postgresql_databases:
    - {name: app, hostname: users, username: postgres, password: example}
retention:
  keep_daily: 7
