# Splits a simulated search across pods, one per shard. The pods need no privileges or network.
#
#   kubectl create -f volume.yaml -f shards.yaml
#   kubectl get job plimsoll            # wait for Complete, or Failed if a shard found a violation
#   kubectl create -f merge.yaml
#   kubectl logs --follow job/plimsoll-merge
#
# Replace IMAGE with an image built from the repository's Dockerfile. For another search, delete both
# jobs and the volume claim, and change --seed.
apiVersion: batch/v1
kind: Job
metadata:
  name: plimsoll
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  # A shard that finds a violation exits with 1. Do not retry it or stop the others.
  backoffLimitPerIndex: 0
  # A shard that is evicted or preempted starts again.
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{ type: DisruptionTarget }]
  template:
    spec:
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: plimsoll
          image: IMAGE
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          args:
            - soak
            - --simulate
            - --time-budget=8h
            - --seed=1
            # The default is every core of the node, whatever the pod requests.
            - --jobs=4
            # The index starts at 0. Shard 0/16 is an alias for 16/16.
            - --shard=$(JOB_COMPLETION_INDEX)/16
            - --out=/results/search
          env:
            - name: JOB_COMPLETION_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['batch.kubernetes.io/job-completion-index']
          resources:
            requests: { cpu: "4", memory: 1Gi }
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: plimsoll
