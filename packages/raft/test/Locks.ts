/** A test service of locks that expire. */
import { HashMap, Option, Result, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"

export class Held extends Schema.TaggedError<Held>()("Held", { owner: Schema.String }) {}

export class Locks extends Replicated.Service<Locks>()("app/Locks", {
  state: Schema.HashMap(Schema.String, Schema.Struct({ owner: Schema.String, until: Schema.Finite })),
  commands: {
    Take: Replicated.command({
      payload: { name: Schema.String, owner: Schema.String, millis: Schema.Int },
      success: Schema.Int,
      error: Held
    })
  },
  queries: { Owner: Replicated.query({ payload: { name: Schema.String }, success: Schema.UndefinedOr(Schema.String) }) }
}) {
  static readonly layer = Locks.toLayer(HashMap.empty(), {
    Take: (locks, { millis, name, owner }, { index }, now) => {
      const lock = HashMap.get(locks, name)
      if (Option.isSome(lock) && lock.value.owner !== owner) return Result.fail(new Held({ owner: lock.value.owner }))
      return [HashMap.set(locks, name, { owner, until: now + millis }), index]
    },
    Owner: (locks, { name }) => Option.getOrUndefined(HashMap.get(locks, name))?.owner
  }, {
    due: (locks) => HashMap.reduce(locks, Infinity, (first, { until }) => Math.min(first, until)),
    onDue: (locks, now) => HashMap.filter(locks, ({ until }) => until > now)
  })
}
