# The controllers. `quorate deploy plan --kubernetes` fills this in, and adds the ConfigMap and the Secret `quorate`.
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  # Only for metrics: everything else goes through NATS.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: http, port: 4280 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # All at once: a controller is ready only when it has a quorum.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      automountServiceAccountToken: false
      # The variables of services would begin with QUORATE_, like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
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
            - --config=/etc/quorate/quorate.yaml
            - --id=$(POD_NAME)
            - --creds-file=/etc/quorate/$(POD_NAME).creds
            - --http=0.0.0.0:4280
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          ports: [{ name: http, containerPort: 4280 }]
          livenessProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 10, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 5 }
          # No limit of CPU: a throttled leader misses heartbeats.
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: configuration, mountPath: /etc/quorate, readOnly: true }
            - { name: temporary, mountPath: /tmp }
      volumes:
        - name: configuration
          projected:
            defaultMode: 0440
            sources:
              - configMap: { name: quorate }
              - secret: { name: quorate }
        - { name: temporary, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
