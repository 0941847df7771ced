/** Faults that clients outside of the cluster meet. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { aWhile, type Fault, oneOf } from "./fault.ts"
import { noFaults, type ProxyFaults } from "./simulatedHttp.ts"

/**
 * Sets the clock of a node or a client forward or back, by up to two hours, and then right again.
 *
 * @category faults
 * @since 0.1.0
 */
export const wrongClock: Fault = {
  name: "wrong-clock",
  happen: Effect.fnUntraced(function*({ clients = [], ids, setClock = () => Effect.void }) {
    const name = (yield* oneOf([...ids, ...clients])) ?? ""
    const millis = yield* Random.nextIntBetween(-7_200_000, 7_200_000)
    yield* Effect.ensuring(Effect.andThen(setClock(name, millis), aWhile), setClock(name, -millis))
  })
}

/**
 * A client outside of the cluster sleeps, as a laptop or a tab in the background does.
 *
 * @category faults
 * @since 0.1.0
 */
export const sleep: Fault = {
  name: "sleep",
  happen: Effect.fnUntraced(function*(hands) {
    const { clients = [] } = hands
    const name = (yield* oneOf(clients)) ?? ""
    const millis = (yield* oneOf([200, 2000, 8000, 20_000])) ?? 0
    yield* Effect.ensuring(Effect.andThen(hands.pause(name), Effect.sleep(millis)), hands.resume(name))
  })
}

/**
 * Proxies lose, double, delay and refuse the requests of clients over HTTP.
 *
 * @category faults
 * @since 0.1.0
 */
export const proxy: Fault = {
  name: "proxy",
  happen: Effect.fnUntraced(function*({ web }) {
    if (web === undefined) return
    const share = Effect.map(oneOf([0, 0.1, 0.4, 0.9]), (chance = 0) => chance)
    const [cut, double, refuse] = [yield* share, yield* share, yield* share]
    const change = (faults: ProxyFaults) => Effect.sync(() => void (web.faults = faults))
    const harm = change({ cut, double, refuse, delay: [0, yield* Random.nextIntBetween(0, 2000)] })
    yield* Effect.ensuring(Effect.andThen(harm, aWhile), change(noFaults))
  })
}

/**
 * Starts nodes with other releases (`releases` of the subject), one after the other: an upgrade, and sometimes back.
 *
 * @category faults
 * @since 0.1.0
 */
export const upgrade: Fault = {
  name: "upgrade",
  happen: Effect.fnUntraced(function*({ ids, upgrade = () => Effect.void }) {
    for (const id of yield* Random.shuffle(ids)) {
      yield* upgrade(id)
      yield* aWhile
    }
  })
}

/**
 * All clients sleep. Meanwhile so many others come that the cluster forgets the sessions of the sleepers. This takes
 * some seconds of real time, so it is in no list.
 *
 * @category faults
 * @since 0.1.0
 */
export const crowd: Fault = {
  name: "crowd",
  happen: (hands) => {
    const { clients = [], crowd = Effect.void } = hands
    const come = Effect.andThen(Effect.timeoutOption(crowd, 10_000), Effect.sleep(2000))
    return Effect.ensuring(
      Effect.andThen(Effect.forEach(clients, (name) => hands.pause(name)), come),
      Effect.forEach(clients, (name) => hands.resume(name), { discard: true })
    )
  }
}

/**
 * An operator makes a backup, stops all nodes, and makes a new cluster from it. Commands that were acknowledged in
 * between are lost. Clients over HTTP go on, the others are started again with the name of the new cluster.
 *
 * @category faults
 * @since 0.1.0
 */
export const restoration: Fault = {
  name: "restoration",
  happen: ({ restore = Effect.void }) => Effect.andThen(Effect.uninterruptible(restore), aWhile)
}
