# Run these on a host that has ssh access to the manager.
MANAGER ?= manager1
export MANAGER
export DOCKER_HOST = ssh://root@$(MANAGER)

.PHONY: deploy backup restore rebuild swarm
deploy backup restore:
	./$@.sh

rebuild: swarm deploy restore

swarm:
	docker swarm init --advertise-addr "$$(getent ahostsv4 $(MANAGER) | awk 'NR == 1 {print $$1}')"
