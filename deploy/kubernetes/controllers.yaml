# Three controllers, each with a volume of its own; the NATS servers are those that the cluster has, here `nats`.
#   quorate auth init --cluster production --controller-ids quorate-0,quorate-1,quorate-2 --nats-host nats
#   kubectl create secret generic quorate --from-file=quorate-auth/nats/ca.pem --from-file=quorate-auth/seeds
#   kubectl apply -f deploy/kubernetes/controllers.yaml
# All pods have the same command: those that are there first begin the cluster, in any order.
# A pod that was removed, or left behind by a recovery, needs an empty volume and `quorate members join quorate-N`.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # All at once: a controller is ready only when it has a quorum.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      terminationGracePeriodSeconds: 30
      securityContext: { runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, runAsNonRoot: true }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: quorate }
      containers:
        - name: controller
          image: quorate
          args:
            - node
            - --bootstrap-expect=3
            - --id=$(POD_NAME)
            - --nkey-seed-file=/etc/quorate/controller-$(POD_NAME).seed
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: QUORATE_CLUSTER, value: production }
            - { name: QUORATE_NATS, value: "tls://nats:4222" }
            - { name: QUORATE_TLS_CA, value: /etc/quorate/ca.pem }
            - { name: QUORATE_HTTP, value: "0.0.0.0:4280" }
          ports: [{ name: http, containerPort: 4280 }]
          livenessProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 10, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 5 }
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: keys, mountPath: /etc/quorate, readOnly: true }
      volumes:
        - name: keys
          secret: { secretName: quorate, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
