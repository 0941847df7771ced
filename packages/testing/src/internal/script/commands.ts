/**
 * The script commands.
 *
 *   settings electionTimeout=500 …      before the nodes
 *   settings countsReadRequests=true    before the nodes: a follower's read request can confirm the leader
 *   disks named                         before the nodes: enable disk IDs
 *   origins drawn · reads n3 format 0   before the nodes: enable cluster IDs; n3 reads only the older log format
 *   node n1 n2 n3* n4^2 [joins] [voters= term= vote= log= members= commit= snapshot= first=]
 *   timeout n1 · tick n1 100 · wait 100
 *   deliver · deliver once · deliver together n1 · deliver|drop|duplicate|hold|release|postpone <which>
 *   settle · run 3000                   deliver all messages; print only outcomes. `run` also advances time
 *   say n3@2 → n1 RequestVote last=5@1 [disk=4] [cluster=9]
 *   propose n1 3 [forwarded] [bytes=100] · read n1 [by lease] [as=1]
 *   change n1 add-voter|add-learner|promote|demote|remove n4 [expected=3] [health=ignored]
 *   change n1 replace n1,n4 [learners=n5]
 *   joint n1                            deliver messages until n1 has a joint configuration in its log
 *   transfer n1 to n3 [within 1000] · abort n1
 *   plan n1 n2 · force n1               disaster recovery after quorum loss
 *   disk n1 slow|fast · stall n1 on|off · persist n1 [2]
 *   crash n1 [keeping 1] · restart n1 [`founders=n1,n2`] · wipe n1 [`founders=n1,n2`]
 *   damage n1 from 4 · tear n1 from 4
 *   apply n1 slow|fast · applied n1 4 · machine n1 waits|works
 *   snapshot n1 · snapshots n1 slow|fast|otherwise · taken n1 · untaken n1
 *   cut n1→n2 [n2→n1 …] · isolate n1 · block n1→n2 · heal [n1→n2 …]
 *   report n1 down to n2                a hint for fast failover, whether or not n1 is down
 *   recover                             heal all faults, and check that a write succeeds
 *   recover without n1 [n2 …]           the same, but these nodes and their messages in flight stay lost
 *   show [n1]
 *
 * `<which>` is a link such as `n1→n2` (`*` for any node), then a message type, then `first`, `last` or a number.
 * Each part is optional. `n3*` is a witness, and `n4^2` has priority 2. `snapshots n1 otherwise` gives n1 a different
 * snapshot encoding from the other nodes. `wipe` restarts a node with an empty disk. `damage` and `tear` remove entries
 * from the disk of a stopped node; only `damage` is detectable.
 */
import type { Commands } from "./context.ts"
import { network } from "./network.ts"
import { nodes } from "./nodes.ts"
import { requests } from "./requests.ts"
import { speeds } from "./slowdowns.ts"
import { time } from "./time.ts"

export type { Stage } from "./context.ts"

/** All commands by name. */
export const commands: Commands = { ...nodes, ...speeds, ...time, ...network, ...requests }
