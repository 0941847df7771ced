/** A part for simulations: a sum that takes virtual time to change, on a disk that outlives the node. */
import { Context, Effect, Stream } from "effect"
import { Part } from "effect-raft"

export class SlowSum extends Context.Service<SlowSum, Part.Access>()("test/SlowSum") {}

export const Remote = Part.remote<"test/SlowSum/Remote">(SlowSum.key)

const empty = { term: 0, index: 0, sum: 0 }

export const newDisk = () => ({ log: 0, state: empty })

/** A command is one byte: the amount to add, which is also how many milliseconds it takes, times 10. */
export const part = (disk = newDisk()) =>
  Part.make({
    id: SlowSum.key,
    provides: SlowSum,
    open: Effect.sync(() => {
      let own = 0
      const store = (state: typeof empty) => void Object.assign(disk, { log: own, state })
      const machine: Part.Machine = {
        disk: {
          bind: ({ id }) =>
            Effect.sync(() => {
              own = id
              store(disk.log === id ? disk.state : empty)
            }),
          position: Effect.sync(() => ({ term: disk.state.term, index: disk.state.index })),
          reset: Effect.sync(() => store(empty))
        },
        apply: Effect.forEach(({ payload: [amount = 0], position }) =>
          Effect.map(Effect.sleep(10 * amount), () => {
            store({ ...position, sum: disk.state.sum + amount })
            return disk.state.sum
          })
        ),
        read: () => Effect.sync(() => disk.state.sum),
        snapshot: Effect.sync(() => Stream.succeed(Buffer.from(JSON.stringify(disk.state)))),
        restore: (bytes) =>
          Effect.map(Stream.runCollect(bytes), (chunks) => store(JSON.parse(Buffer.concat(chunks).toString()))),
        keep: () => {
          const bytes = Buffer.from(`${disk.state.sum}`)
          return { form: "sum", bytes: () => [bytes] }
        }
      }
      const served: Part.Served = {
        checkCommand: ({ length }) => {
          if (length !== 1) throw new RangeError("a command is one byte")
        },
        checkQuery: () => {}
      }
      return { machine, connect: (access) => Effect.succeed({ client: access, served }) }
    })
  })
