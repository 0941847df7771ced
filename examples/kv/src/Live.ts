/**
 * Streams this node's history to the dashboard as server-sent events: the last few minutes, then updates. The first
 * event, `hello`, carries the node's time, so that the dashboard can correct for clock skew.
 */
import { Clock, Effect, Stream } from "effect"
import * as Events from "./Events.ts"
import type { Peers } from "./Peers.ts"
import type { Recorder } from "./Recorder.ts"
import type * as Reply from "./Reply.ts"
import { event, type Watchers } from "./Watchers.ts"

/** The event stream for a new watcher. */
const history = (recorder: Recorder): Stream.Stream<string> => {
  const seen = { samples: 0, events: 0 }
  const updates = () => {
    const samples = recorder.samples.since(seen.samples)
    const events = recorder.events.since(seen.events)
    seen.samples = recorder.samples.end
    seen.events = recorder.events.end
    return [
      samples.length === 0 ? "" : event("samples", JSON.stringify(samples)),
      events.length === 0 ? "" : event("tidings", JSON.stringify(events))
    ].join("")
  }
  return Stream.filter(Stream.map(Events.ticks, updates), (text) => text !== "")
}

/** A response that streams the events until the client disconnects. */
export const watch = (
  recorder: Recorder,
  peers: Peers,
  watchers: Watchers
): Effect.Effect<Reply.Reply, Reply.Rejection> => {
  const hello = Effect.map(Clock.currentTimeMillis, (now) => event("hello", JSON.stringify({ id: recorder.id, now })))
  const updates = Stream.suspend(() => history(recorder))
  return watchers.respond(Stream.concat(Stream.fromEffect(hello), Stream.merge(Events.addresses(peers), updates)))
}
