/** The metrics of a node's remote clients. */
import * as Struct from "effect/Struct"
import { gauge, type Series, total } from "../../../shared/MetricSeries.ts"
import type { Connection } from "../../../Transport.ts"

/** What the server of remote clients counts. */
export class RequestCounts {
  openPolls = 0
  readonly shed = { Crowded: 0, Full: 0 }
}

export const ofRequests = (counts: RequestCounts, evictions: () => number): ReadonlyArray<Series> => [
  gauge("client_polls", "Long polls of remote clients that are open", () => counts.openPolls),
  ...Struct.keys(counts.shed).map((reason) =>
    total("client_requests_shed", "Requests of remote clients turned away under load", () => counts.shed[reason], {
      reason
    })
  ),
  total("sessions_evicted", "Sessions evicted from the full session table", evictions)
]

/** There are no series if the transport does not count its clients. */
export const ofConnections = (connection: Connection): ReadonlyArray<Series> => {
  const read = connection.clientCounts?.bind(connection)
  return read === undefined ? [] : [
    gauge("clients_connected", "Remote clients connected to this node", () => read().connected),
    gauge("clients_limit", "Remote clients that this node admits", () => read().limit),
    ...Struct.keys(read().refused).map((reason) =>
      total("clients_refused", "Failed handshakes of remote clients", () => read().refused[reason], { reason })
    )
  ]
}
