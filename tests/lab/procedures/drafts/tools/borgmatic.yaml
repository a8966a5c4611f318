source_directories: [/var/lib/docker/volumes/site_borgmatic/_data]
repositories:
  - path: /srv/backups/borgmatic
