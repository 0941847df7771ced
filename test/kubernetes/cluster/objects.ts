/** The fields of Kubernetes' objects that the rig reads. */

export interface Resource {
  readonly metadata: {
    readonly name: string
    readonly uid: string
    readonly namespace?: string
    readonly generation?: number
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
    readonly deletionTimestamp?: string
    readonly deletionGracePeriodSeconds?: number
  }
}

interface Conditions {
  readonly conditions?: ReadonlyArray<{
    readonly type: string
    readonly status: string
    readonly lastTransitionTime?: string
  }>
}

export const readinessOf = ({ conditions }: Conditions) => conditions?.find(({ type }) => type === "Ready")

export interface ContainerSpec {
  readonly name: string
  readonly image: string
  readonly command?: ReadonlyArray<string>
  readonly envFrom?: ReadonlyArray<{ readonly secretRef: { readonly name: string } }>
  readonly env?: ReadonlyArray<{
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } }
  }>
  readonly volumeMounts?: ReadonlyArray<{ readonly name: string; readonly mountPath: string }>
  readonly lifecycle?: { readonly preStop?: { readonly exec: { readonly command: ReadonlyArray<string> } } }
  readonly readinessProbe?: {
    readonly httpGet: { readonly path: string; readonly port: number }
    readonly periodSeconds: number
    readonly timeoutSeconds: number
    readonly failureThreshold: number
  }
}

export interface Pod extends Resource {
  readonly spec: {
    readonly containers: readonly [ContainerSpec]
    readonly nodeName?: string
    readonly subdomain?: string
    readonly restartPolicy: "Always" | "OnFailure" | "Never"
    readonly securityContext: { readonly runAsUser?: number; readonly fsGroup?: number }
    readonly volumes?: ReadonlyArray<
      { readonly name: string; readonly persistentVolumeClaim?: { readonly claimName: string } }
    >
  }
  readonly status: Conditions & { readonly podIP?: string; readonly phase: string }
}

export interface Machine extends Resource {
  readonly status: Conditions
}

export interface Claim extends Resource {
  readonly spec: {
    readonly accessModes: ReadonlyArray<string>
    readonly resources: { readonly requests: object }
    readonly volumeName?: string
  }
}

export interface Secret extends Resource {
  readonly data: Readonly<Record<string, string>>
}

export interface Service extends Resource {
  readonly spec: { readonly clusterIP: string; readonly ports?: ReadonlyArray<{ readonly port: number }> }
}

export interface Endpoint {
  readonly addresses: ReadonlyArray<string>
  readonly hostname?: string
  readonly conditions: { readonly ready: boolean; readonly serving: boolean }
}

export interface EndpointSlice extends Resource {
  readonly endpoints: ReadonlyArray<Endpoint> | null
}

export interface StatefulSet extends Resource {
  readonly spec: { readonly replicas: number }
  readonly status: { readonly observedGeneration?: number; readonly updateRevision?: string }
}
