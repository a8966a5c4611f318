# Drills backup and restore of a Docker Swarm in four pods side by side. The volume claim `swarmdrill` has a repository with
# ci/swarmdrill/, as docs/ci.md says, and gets the reports. When the job has ended: `swarmdrill merge reports/part-*`.
# More than 20 h after the first pod began, that needs an option such as --max-age=3d.
apiVersion: batch/v1
kind: Job
metadata:
  name: swarmdrill
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  backoffLimitPerIndex: 0 # a drill that failed is an answer: it is not repeated, and the others go on (Kubernetes 1.29)
  activeDeadlineSeconds: 3600
  template:
    spec:
      restartPolicy: Never
      shareProcessNamespace: true # so that process 1 is the pod's, which reaps what the engine leaves
      terminationGracePeriodSeconds: 300 # a drill that is stopped stores what it has found
      containers:
        - name: drill
          # By its digest: what runs here is root. The same as in in-debian.
          image: debian:trixie-20260421@sha256:35b8ff74ead4880f22090b617372daff0ccae742eb5674455d542bef71ef1999
          workingDir: /repository
          command:
            - ci/swarmdrill/prepare-debian
            - sh
            - -c
            - exec swarmdrill drill -n auto --shard="$((JOB_COMPLETION_INDEX + 1))/4" --reports-dir="reports/part-$JOB_COMPLETION_INDEX"
          env:
            - name: PACKAGE # which swarmdrill: a commit, or the path of a wheel in the repository
              value: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT
            - name: SWARMDRILL_ENGINE
              value: "26.1.5"
            - name: SWARMDRILL_STATE_DIR # each pod has its own: the repository is everybody's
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
