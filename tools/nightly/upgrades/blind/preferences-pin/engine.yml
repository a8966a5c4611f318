- hosts: managers
  serial: 1
  become: true
  vars:
    origin: "https://download.docker.com/linux/{{ ansible_distribution | lower }}"
    obsolete: [lxc-docker, docker, docker-engine, docker.io]
    current: [docker-ce, docker-ce-cli, containerd.io, docker-ce-rootless-extras, docker-compose-plugin]
  tasks:
    - name: Provide the libraries of the apt modules
      command: apt-get -y install python3-apt python3-debian
    - name: Describe Docker's repository, with its key
      deb822_repository:
        name: docker
        uris: "{{ origin }}"
        signed_by: "{{ origin }}/gpg"
        types: deb
        suites: "{{ ansible_distribution_release }}"
        components: stable
        architectures: amd64
    - name: Prefer one release
      copy:
        dest: /etc/apt/preferences.d/{{ item }}
        content: "Package: {{ item }}\nPin: version {{ release }}\nPin-Priority: 1002\n"
        mode: "0644"
      loop: [docker-ce, docker-ce-cli, docker-ce-rootless-extras]
    - name: Remove the obsolete packages, and then upgrade the others one by one
      apt:
        name: "{{ item }}"
        state: "{{ 'absent' if item in obsolete else 'latest' }}"
        update_cache: true
        cache_valid_time: 3600
      loop: "{{ obsolete + current }}"
      notify: start
    - meta: flush_handlers
  handlers:
    - name: start
      service: {name: docker, state: started}
