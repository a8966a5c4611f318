- hosts: managers
  become: true
  vars:
    site: "https://download.docker.com/linux/{{ ansible_distribution | lower }}"
    source: "deb [signed-by=/etc/apt/keyrings/ce.asc] {{ site }} {{ ansible_lsb.codename }} stable"
  tasks:
    - apt: {name: [ca-certificates, curl, gnupg, lsb-release, python3-pip], state: latest, update_cache: true}
    - apt_key: {url: "{{ site }}/gpg", id: 9DC858229FC7DD38854AE2D88D81803C0EBFCD88}
    - get_url: {url: "{{ site }}/gpg", dest: /etc/apt/keyrings/ce.asc}
    - apt_repository: {repo: "{{ source }}", filename: docker}
    - dpkg_selections: {name: "{{ item }}", selection: install}
      loop: [docker-ce, docker-ce-rootless-extras, docker-buildx-plugin]
