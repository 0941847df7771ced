/** Diverts the renewals of leases from the state machine. To their callers they are queries, but the leader answers. */
import * as Effect from "effect/Effect"
import type { ReadRequest } from "../driver/requests/reads.ts"
import type { RequestError } from "../driver/requests/requestErrors.ts"
import { leasesOf } from "../service/definition/fieldOperations.ts"
import type { LeaseNode, Renew } from "../service/definition/leaseHost.ts"
import { isQueryRequest } from "../service/definition/localQueries.ts"
import { type HostedServices, prefixOf } from "../service/definition/multiService.ts"
import type { NodeAccess } from "./nodeAccess.ts"

type Read<Options> = (query: unknown, options?: Options) => Effect.Effect<unknown, RequestError>

/** Returns undefined if no service has leases, so that the queries of such a node take no detour. */
export const make = (services: HostedServices) => {
  const fields = [services.first, ...services.others].flatMap((service) =>
    leasesOf(service.described.state.ast).map((each) => ({
      ...each,
      service: service.described.id,
      query: prefixOf(service, services) + each.query
    }))
  )
  const [first] = fields
  if (first === undefined) return undefined
  let renewals: ReadonlyMap<string, Renew> = new Map()
  const isRenewal = (query: unknown): boolean => isQueryRequest(query) && renewals.has(query.tag)
  const submit = (request: ReadRequest): void => {
    const { query } = request
    if (isQueryRequest(query)) renewals.get(query.tag)?.(request, query.payload)
  }
  const cancel = (request: ReadRequest): void => void (request.answer = undefined)
  return {
    /** Call it with the local clients, before anyone else receives them. */
    start: (node: LeaseNode, clients: ReadonlyArray<{ readonly id: string; readonly client: object }>) => {
      const hosted = clients.flatMap(({ client, id }) =>
        fields.filter(({ service }) => service === id).map(({ command, field, query, service }) => (
          // The field's schema has added this command, which the client's type omits.
          { service, field, name: `${service}.${field}`, query, expire: Reflect.get(client, command) }
        ))
      )
      return Effect.map(first.hostAll(node, hosted), (started) => void (renewals = started))
    },
    forLocalClients: <Options>(read: Read<Options>): Read<Options> => (query, options) =>
      !isRenewal(query) ? read(query, options) : Effect.callback((answer) => {
        const request = { query, answer }
        submit(request)
        return Effect.sync(() => cancel(request))
      }),
    forRemoteClients: (reads: NodeAccess["reads"]): NodeAccess["reads"] => ({
      submit: (request, options) => isRenewal(request.query) ? submit(request) : reads.submit(request, options),
      cancel: (request) => isRenewal(request.query) ? cancel(request) : reads.cancel(request)
    })
  }
}
