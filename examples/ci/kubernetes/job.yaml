# Drills backup and restore of a Docker Swarm in four parallel pods. The volume claim `swarmdrill` must hold a
# repository with ci/swarmdrill/ (see docs/ci.md), and receives the reports.
# Afterwards, run `swarmdrill merge reports/part-*`.
# If the first pod started more than 20 h earlier, add an option such as --max-age=3d.
apiVersion: batch/v1
kind: Job
metadata:
  name: swarmdrill
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  backoffLimitPerIndex: 0 # a failed drill is a result: don't retry it, and let the others finish (Kubernetes 1.29)
  activeDeadlineSeconds: 3600
  template:
    spec:
      restartPolicy: Never
      shareProcessNamespace: true # the pod's PID 1 then reaps the engine's orphaned processes
      terminationGracePeriodSeconds: 300 # time for a stopped drill to store its results
      containers:
        - name: drill
          # Pinned by digest, because it runs as root. Keep it in sync with in-debian.
          image: debian:trixie-20260421@sha256:35b8ff74ead4880f22090b617372daff0ccae742eb5674455d542bef71ef1999
          workingDir: /repository
          command:
            - ci/swarmdrill/prepare-debian
            - sh
            - -c
            - exec swarmdrill scenarios -n auto --shard="$((JOB_COMPLETION_INDEX + 1))/4" --reports-dir="reports/part-$JOB_COMPLETION_INDEX"
          env:
            - name: PACKAGE # the version to install: a commit, or the path of a wheel in the repository
              value: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT
            - name: SWARMDRILL_ENGINE
              value: "26.1.5"
            - name: SWARMDRILL_STATE_DIR # one for each pod, because the repository is shared
              value: /var/lib/docker/swarmdrill
          securityContext:
            privileged: true # an engine in a container needs devices, mounts and control groups
          resources:
            requests:
              cpu: "2"
              memory: 8Gi
          volumeMounts:
            - name: repository
              mountPath: /repository
            - name: engine
              mountPath: /var/lib/docker
      volumes:
        - name: repository
          persistentVolumeClaim:
            claimName: swarmdrill
        - name: engine
          emptyDir: {}
