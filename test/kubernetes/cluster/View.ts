/** The current objects of the Kubernetes cluster. */
import type { Api } from "./Api.ts"
import type { Claim, Endpoint, EndpointSlice, Machine, Pod, Secret, Service, StatefulSet } from "./objects.ts"

export const viewOf = (api: Api) => {
  // DNS and kube-proxy learn of a change a second late.
  const slices = api.watch<EndpointSlice>("/apis/discovery.k8s.io/v1/endpointslices", 1000)
  return {
    pods: api.watch<Pod>("/api/v1/pods"),
    machines: api.watch<Machine>("/api/v1/nodes"),
    claims: api.watch<Claim>("/api/v1/persistentvolumeclaims"),
    secrets: api.watch<Secret>("/api/v1/secrets"),
    services: api.watch<Service>("/api/v1/services"),
    sets: api.watch<StatefulSet>("/apis/apps/v1/statefulsets"),
    endpointsOf: (service: string, namespace: string): ReadonlyArray<Endpoint> =>
      slices.all(namespace)
        .filter(({ metadata }) => metadata.labels?.["kubernetes.io/service-name"] === service)
        .flatMap(({ endpoints }) => endpoints ?? [])
  }
}

export type View = ReturnType<typeof viewOf>
