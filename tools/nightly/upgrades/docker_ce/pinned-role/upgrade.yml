- hosts: swarm
  serial: 1
  become: true
  vars:
    engine: "5:28.5.2-1~*"
    conflicting: [docker, docker.io, docker-engine, docker-doc, docker-compose, podman-docker, containerd, runc]
    wanted: ["docker-ce={{ engine }}", "docker-ce-cli={{ engine }}", containerd.io, docker-buildx-plugin, docker-compose-plugin]
  tasks:
    - name: Remove the distribution's packages, as Docker's guide says
      package: {name: "{{ conflicting }}", state: absent}
    - name: Install what the repository task needs
      apt: {name: [ca-certificates, python3-debian], state: present, update_cache: true}
    - name: Add Docker's repository
      deb822_repository:
        name: docker
        uris: "https://download.docker.com/linux/{{ ansible_distribution | lower }}"
        suites: "{{ ansible_distribution_release }}"
        components: stable
        signed_by: "https://download.docker.com/linux/{{ ansible_distribution | lower }}/gpg"
    - apt: {update_cache: true}
    - name: Install the pinned packages
      package: {name: "{{ wanted }}", state: present, allow_downgrade: true}
      notify: restart
    - service: {name: docker, state: started, enabled: true}
    - meta: flush_handlers
  handlers:
    - name: restart
      service: {name: docker, state: restarted}
