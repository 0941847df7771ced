import { Engine, type Input, Journal, Membership, Settings } from "effect-raft/engine"

const bootstrap = Membership.make(["n1", "n2", "n3"].map((id) => ({ id, address: "" })))

/** The journal of a node that is elected with n2's vote. */
export const journal = (): string => {
  const lines: Array<string> = []
  const step = Journal.recording((line) => lines.push(line) > 0)
  let [state] = Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 0, bootstrap })
  const feed = (input: (now: number) => Input.Input) => {
    state = step(state, [input(state.now + 1)])[0]
  }
  const vote = (_tag: "PreVoteReply" | "VoteReply") => (now: number): Input.Input => {
    const round = state.role._tag === "PreCandidate" ? state.role.round : 0
    const reply = { from: "n2", term: state.term, granted: true }
    return {
      _tag: "Receive",
      now,
      batch: undefined,
      message: _tag === "VoteReply" ? { _tag, ...reply } : { _tag, round, ...reply }
    }
  }
  feed((now) => ({ _tag: "Timer", now }))
  state = step(state, [{ _tag: "Timer", now: Engine.deadline(state) }])[0]
  feed(vote("PreVoteReply"))
  feed((now) => ({ _tag: "Persisted", now, write: state.durability.issued }))
  feed(vote("VoteReply"))
  return lines.join("\n")
}
