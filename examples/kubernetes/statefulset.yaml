# Three members that serve etcd's API with TLS.  docs/etcd/pods.md has the steps.
apiVersion: v1
kind: Service
metadata:
  name: pg-quorum
spec:
  clusterIP: None
  # The members must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {app: pg-quorum}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pg-quorum
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: pg-quorum}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pg-quorum
spec:
  serviceName: pg-quorum
  replicas: 3
  # The first pod does not become ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: pg-quorum}
  template:
    metadata:
      labels: {app: pg-quorum}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A member may take a minute to stop.
      terminationGracePeriodSeconds: 90
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: pg-quorum}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1001
        fsGroup: 1001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: member
          image: registry.example/pg_quorum:TAG
          command: [pg_quorum, etcd]
          args:
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --initial-cluster=pg-quorum-0=https://pg-quorum-0.$(DOMAIN):2380,pg-quorum-1=https://pg-quorum-1.$(DOMAIN):2380,pg-quorum-2=https://pg-quorum-2.$(DOMAIN):2380
            - --initial-advertise-peer-urls=https://$(POD).$(DOMAIN):2380
            - --advertise-client-urls=https://$(POD).$(DOMAIN):2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --auto-compaction-retention=24h
            - --cert-file=/etc/tls/tls.crt
            - --key-file=/etc/tls/tls.key
            - --trusted-ca-file=/etc/tls/ca.crt
            - --client-cert-auth
            - --peer-cert-file=/etc/tls/tls.crt
            - --peer-key-file=/etc/tls/tls.key
            - --peer-trusted-ca-file=/etc/tls/ca.crt
            - --peer-client-cert-auth
            # Clients have certificates of the same authority, and must not pass for members.
            - --peer-cert-allowed-cn=pg-quorum
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DOMAIN
              value: pg-quorum.$(NAMESPACE).svc
          startupProbe:
            httpGet: {path: /livez, port: 2381}
            timeoutSeconds: 10
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: 2381}
            timeoutSeconds: 10
            failureThreshold: 8
          readinessProbe:
            httpGet: {path: /readyz, port: 2381}
            timeoutSeconds: 10
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /etc/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: pg-quorum-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
