location:
  source_directories: [/mnt/source]
  repositories: ["ssh://borg@vault.example.com/./site.borg"]
retention:
  keep_daily: 7
