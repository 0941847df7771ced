/** Runs the fields of leases on a node: connects each field's relay with the leader's loop, and exports its metrics. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as MetricSeries from "../../shared/MetricSeries.ts"
import type { HostAll, Renew } from "../service/definition/leaseHost.ts"
import { LeaderLoop } from "./leaderLoop.ts"
import { channel, type Message, type Send } from "./messages.ts"
import * as Relay from "./relay.ts"

const { gauge, total } = MetricSeries

const seriesOf = (loop: LeaderLoop): ReadonlyArray<MetricSeries.Series> => [
  gauge("leases", "Number of leases in a field", () => loop.count),
  gauge(
    "leases_overdue",
    "Number of leases whose period has passed, but which have not expired; 0 on a follower",
    () => loop.overdue
  ),
  total("lease_renewals", "Renewals of leases that this node has confirmed as the leader", () => loop.totals.renewals),
  total("lease_expiries", "Leases that this node has expired as the leader", () => loop.totals.expiries),
  total(
    "lease_period_restarts",
    "Times that this node has restarted the periods of all leases, after its election or a stall",
    () => loop.totals.restarts
  )
]

export const hostAll: HostAll = Effect.fnUntraced(function*(node, fields) {
  const { id } = node.state()
  const receivers = new Map<string, (message: Message, from: string) => void>()
  const receive = (message: Message, from: string) => receivers.get(message.name)?.(message, from)
  const send: Send = (to, message) =>
    to === id ? receive(message, id) : void node.notes.send(to, channel.write(message))
  // A client's renewals must pass `allows`, and its answers must not count.
  node.notes.listen((bytes, from, isClient) => {
    if (!isClient) Option.map(channel.read(bytes), (message) => receive(message, from))
  })
  const register = yield* MetricSeries.publish({ cluster: node.cluster, node: id }, [])
  const renewals = new Map<string, Renew>()
  for (const leases of fields) {
    const { name, query } = leases
    const relay = yield* Relay.start(node, name, send)
    const loop = new LeaderLoop(node, leases, send)
    yield* Effect.forkScoped(loop.run)
    receivers.set(
      name,
      (message, from) => message._tag === "Renew" ? loop.receive(message, from) : relay.receive(message)
    )
    renewals.set(query, (request, payload) => relay.submit(request, payload))
    for (const series of seriesOf(loop)) register({ ...series, attributes: { name } })
  }
  return renewals
})
