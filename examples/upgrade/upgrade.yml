- hosts: managers
  serial: 1
  gather_facts: false
  vars:
    other: "{{ groups.managers | reject('eq', inventory_hostname) | first }}"
  tasks:
    - name: Read the node's ID
      command: docker info --format {% raw %}{{.Swarm.NodeID}}{% endraw %}
      register: id
    - name: Drain the node
      command: docker node update --availability drain {{ id.stdout }}
      delegate_to: "{{ other }}"
    - name: Wait until its tasks have left
      shell: while docker ps --quiet --filter is-task=true | grep -q .; do sleep 1; done
    - name: Install the packages
      apt: {name: [docker.io, docker-cli, containerd], state: latest, update_cache: true}
    - name: Reboot
      reboot:
    - name: Activate the node, as soon as it has rejoined and there is a leader
      command: docker node update --availability active {{ id.stdout }}
      register: activation
      until: activation is succeeded
      retries: 30
    - name: Wait until it serves again
      wait_for: {port: 8080}
