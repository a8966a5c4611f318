- hosts: all
  vars:
    origin: "https://download.docker.com/linux/{{ ansible_distribution | lower }}"
    release: "5:28.5.2-1~{{ ansible_distribution | lower }}.{{ ansible_distribution_major_version }}~{{ ansible_distribution_release }}"
    overrides: /etc/systemd/system/containerd.service.d
  tasks:
    - apt: {update_cache: true}
    - apt: {name: [apt-transport-https, gnupg]}
    - name: Trust Docker's key
      apt_key: {url: "{{ origin }}/gpg", id: 9DC858229FC7DD38854AE2D88D81803C0EBFCD88}
    - name: List Docker's repository
      apt_repository:
        filename: docker_ce_stable
        repo: deb [arch=amd64] {{ origin }} {{ ansible_distribution_release }} stable
    - package: {name: containerd.io, state: present}
    - file: {path: "{{ overrides }}", state: directory}
    - name: Clear containerd's ExecStartPre
      copy: {dest: "{{ overrides }}/override.conf", content: "[Service]\nExecStartPre=\n"}
      register: unit
    - service: {name: containerd, state: restarted, daemon_reload: true}
      when: unit is changed
    - service: {name: containerd, state: started, enabled: true}
    - name: Pin the engine
      package: {name: "docker-ce={{ release }}", state: present}
    - file: {path: /etc/docker, state: directory, mode: "0755"}
    - name: Write an empty configuration
      copy: {dest: /etc/docker/daemon.json, content: "{}\n", mode: "0640"}
      notify: restart
    - service: {name: docker, state: started, enabled: true}
    - name: Pin the client
      package: {name: "docker-ce-cli={{ release }}", state: present}
  handlers:
    - name: restart
      service: {name: docker, state: restarted}
