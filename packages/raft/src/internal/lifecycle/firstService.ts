/**
 * Stores the ID of the first typed service on this node's disk. Below feature level 2 the log cannot record it, and a
 * cluster's only node has no peer to compare its list with.
 */
import * as Effect from "effect/Effect"
import type { Index } from "../../engine/data/LogPosition.ts"
import { committedLevel } from "../../engine/rules/cluster/Finalization.ts"
import { firstIn } from "../capabilities/serviceCapabilities.ts"
import type { PeerHandshake } from "../driver/peers/peerHandshake.ts"
import type { NodeContext } from "./nodeContext.ts"

/** How often to check whether all members list the same service first, in milliseconds. */
const pollInterval = 1000

/** Must run before the node applies an entry. */
export const remember = Effect.fnUntraced(
  function*(context: NodeContext, handshake: Pick<PeerHandshake, "common">, applied: () => Index) {
    const { config, current, hosted: { feed, services }, record } = context
    const order = services?.order
    if (order === undefined || feed === undefined) return
    const stored = record.read("firstService")
    const { listed } = order.options
    const { last } = current.state.log
    if (typeof stored === "string" && (config.acceptReplay ?? 0) < last) order.previous = stored
    const isNeeded = () => stored !== listed && committedLevel(current.state) < 2
    if (!isNeeded()) return
    // Store only an order that has replayed the log and that the members share, so that a mistake can be corrected.
    const store = Effect.gen(function*() {
      yield* feed.until(() => applied() >= Math.max(1, last))
      if (order.conflict(feed.agreed) !== undefined) return
      order.previous = undefined
      const isShared = () => stored !== undefined || firstIn(handshake.common) === listed
      while (isNeeded() && !isShared()) yield* Effect.sleep(pollInterval)
      if (isNeeded()) record.write({ firstService: listed })
    })
    yield* Effect.forkScoped(Effect.ignore(store), { startImmediately: true })
  }
)
