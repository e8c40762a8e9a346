# A quorate cluster of three pods. run_on_kubernetes.md creates its Secrets, and starts it.
apiVersion: v1
kind: Service
metadata: { name: peers }
spec:
  clusterIP: None
  # No server is ready until it has found the others.
  publishNotReadyAddresses: true
  selector: { app: quorate }
---
apiVersion: v1
kind: Service
metadata: { name: quorate }
spec:
  selector: { app: quorate }
  ports:
    - { name: clients, port: 6379 }
    - { name: peers, port: 7379 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: quorate }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: quorate } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: quorate }
spec:
  serviceName: peers
  replicas: 3
  # The bootstrap needs all pods, so none may wait until another is ready.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: quorate } }
  template:
    metadata: { labels: { app: quorate } }
    spec:
      securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: quorate } } }
      containers:
        - name: quorate
          image: registry.example/quorate:0.4.0
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          command: [quorate, serve]
          args:
            - --init-if-empty
            - --cluster=orders
            - --data=/data/log
            - --config=/secrets/$(POD)/server.toml
            - --credentials=/secrets/$(POD)
            - --peer-listen=0.0.0.0:7379
            - --client-listen=0.0.0.0:6379
            - --http-listen=0.0.0.0:8080
            - --peer-advertise=$(POD).peers
            - --peer=1=quorate-0.peers:7379
            - --peer=2=quorate-1.peers:7379
            - --peer=3=quorate-2.peers:7379
            - --join=quorate:7379
          resources:
            requests: { memory: 2Gi }
            limits: { memory: 2Gi }
          livenessProbe:
            httpGet: { scheme: HTTPS, port: 8080, path: /healthz }
          readinessProbe:
            httpGet: { scheme: HTTPS, port: 8080, path: /readyz }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: quorate-0, mountPath: /secrets/quorate-0 }
            - { name: quorate-1, mountPath: /secrets/quorate-1 }
            - { name: quorate-2, mountPath: /secrets/quorate-2 }
            - { name: quorate-3, mountPath: /secrets/quorate-3 }
            - { name: quorate-4, mountPath: /secrets/quorate-4 }
      volumes:
        - { name: quorate-0, secret: { secretName: quorate-0 } }
        - { name: quorate-1, secret: { secretName: quorate-1 } }
        - { name: quorate-2, secret: { secretName: quorate-2 } }
        - { name: quorate-3, secret: { secretName: quorate-3, optional: true } }
        - { name: quorate-4, secret: { secretName: quorate-4, optional: true } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
