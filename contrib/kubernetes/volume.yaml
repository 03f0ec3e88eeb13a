# The volume that the shards share. Set storageClassName if the default class has no ReadWriteMany.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: plimsoll
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 5Gi }
