/** Tests the message and exit code for each failed request. */
import { assert, it } from "@effect/vitest"
import { Fatal, MembershipError, NotLeader, TransferError, Unknown, Unreachable } from "effect-raft/RaftError"
import { NoLeader } from "../../../src/internal/connection/findLeader.ts"
import * as NodeError from "../../../src/internal/connection/nodeError.ts"
import { Failure } from "../../../src/internal/terminal/failure.ts"

const timedOut = new Unreachable({ node: "n1", reason: "Silent", detail: "it does not answer" })
const noLeader = (anyResponded: boolean, leader?: Unreachable) =>
  new NoLeader({ unreachable: [timedOut], anyResponded, leader })
const rejected = (reason: MembershipError["reason"]) => new MembershipError({ reason, detail: "n9 is no member" })

const unchanged = /^Nothing was changed: /
const unknown = /^The outcome is unknown: the request may have taken effect, or still may.* Run the command again/

/** Each error with its expected exit code and message: alone, and after an earlier attempt with an unknown outcome. */
const cases: ReadonlyArray<
  readonly [error: NodeError.Any, alone: readonly [1 | 2, RegExp], open: readonly [1 | 2, RegExp]]
> = [
  [new Unknown({ position: undefined }), [1, unknown], [1, unknown]],
  [new Fatal({ reason: "Storage", cause: "no disk" }), [1, /stopped .*no disk/], [1, /stopped .*no disk/]],
  [new NotLeader({ leader: "n2" }), [2, unchanged], [1, /, because .*the leader is n2\. Run/]],
  [timedOut, [2, /^Nothing was changed: request to n1 failed: it does not answer/], [1, unknown]],
  [noLeader(true), [2, /changed: the cluster has no leader\. Run `effect-raft status` for details/], [1, unknown]],
  [noLeader(false), [2, /changed: no node is reachable\.\n +n1 +it does not answer/], [1, unknown]],
  [noLeader(true, timedOut), [2, /changed: leader n1 is unreachable: it does not answer/], [1, unknown]],
  [rejected("Pending"), [2, /changed: n9 is no member/], [1, unknown]],
  [rejected("Invalid"), [2, /changed: n9 is no member/], [2, /changed: n9 is no member/]],
  [rejected("Stale"), [2, /changed: another operator/], [2, /changed: another operator/]],
  [new TransferError({ reason: "Timeout" }), [1, /^leadership transfer failed/], [1, unknown]],
  [new TransferError({ reason: "Superseded" }), [1, /^leadership transfer failed/], [1, unknown]],
  [new TransferError({ reason: "NotVoter" }), [2, unchanged], [1, unknown]],
  [new Failure({ code: 2, sentence: "no" }), [2, /^no$/], [2, /^no$/]]
]

it("a command reports that nothing was changed only if that is certain", () => {
  for (const [error, ...expected] of cases) {
    for (const [index, [code, message]] of expected.entries()) {
      const failure = NodeError.toFailure(error, index === 1)
      assert.match(failure.sentence ?? "", message)
      assert.strictEqual(failure.code, code, failure.sentence)
    }
  }
})
