/** The commands of the `Limits` service. All times are in milliseconds. */
import * as Replicated from "effect-raft/Replicated"
import * as Schema from "effect/Schema"

const { Boolean: Flag, Finite, Int, Literals, NullOr, String: Text, Struct, Tuple, Void } = Schema

const Tokens = { key: Text, tokens: Finite }
const Counted = Tuple([Finite, Finite])

export const commands = {
  TakeOfWindow: Replicated.command({
    payload: { ...Tokens, refill: Finite, limit: NullOr(Finite) },
    success: Counted
  }),
  TakeOfBucket: Replicated.command({
    payload: { ...Tokens, refill: Finite, limit: Finite, allowOverflow: Flag },
    success: Counted
  }),
  TakeAdaptively: Replicated.command({
    payload: { ...Tokens, fallbackWindow: Finite },
    success: Struct({ delay: Finite, epoch: Int, phase: Literals(["inactive", "cooldown", "learning", "learned"]) })
  }),
  Refused: Replicated.command({ payload: { ...Tokens, epoch: Int, retryAfter: Finite }, success: Void })
}

/** The payload of a command. */
export type Payload<T extends keyof typeof commands> = (typeof commands)[T]["payload"]["Type"]
