# A pod in which commands can be run on the volume of a controller that does not start. `quorate deploy plan --kubernetes`
# fills this in, and stores it in the ConfigMap `quorate-maintenance`. The operator supplies the name of the controller's pod.
apiVersion: v1
kind: Pod
metadata:
  name: quorate-maintenance
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  affinity:
    # The volume is attached to the node of the controller's pod, if that pod exists.
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: { statefulset.kubernetes.io/pod-name: "@pod" }
  containers:
    - name: maintenance
      image: quorate
      command: [sleep, infinity]
      workingDir: /tmp
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/quorate }
        - { name: temporary, mountPath: /tmp }
  volumes:
    - { name: data, persistentVolumeClaim: { claimName: "data-@pod" } }
    - { name: temporary, emptyDir: {} }
