import { Clock, Effect } from "effect"

/** A clock whose wall time moves backwards on every read. Its monotonic time still advances. */
export const setBack: Effect.Effect<Clock.Clock> = Effect.map(Clock.Clock, (clock) => {
  let wall = 1_000_000_000
  const read = () => wall -= 1000
  return Object.create(clock, {
    currentTimeMillisUnsafe: { value: read },
    currentTimeMillis: { value: Effect.sync(read) }
  })
})
