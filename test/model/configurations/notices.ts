/** Model checker configurations in which a follower commits a forwarded entry before the leader does. */
import type { Configuration } from "../ModelCheck.ts"
import { led, ledAmong, slowDisks } from "./setups.ts"

const forwarding = { readers: "all", isOrdered: true } as const

export const slow: Configuration = {
  ...forwarding,
  name: "notices",
  about: "followers commit on notices while nodes with slow disks read, crash and are elected",
  setup: [...led, ...slowDisks, "propose n1 forwarded"],
  allowance: { reads: 1, timeouts: 1, crashes: 1 }
}

export const reads: Configuration = {
  ...forwarding,
  name: "notices-reads",
  about: "followers commit on reordered notices while any node serves reads and lease reads",
  setup: led,
  allowance: { forwarded: 1, reads: 1, leaseReads: 1 },
  isOrdered: false
}

export const all: ReadonlyArray<Configuration> = [
  slow,
  reads,
  ...Object.entries({ witness: "n3*", "priority-0": "n3^0" }).map(([name, third]) => ({
    ...forwarding,
    name: `notices-${name}`,
    about: `n2 commits on notices beside ${third}, while nodes read, are reported down and are elected`,
    setup: ledAmong(`node n1 n2 ${third}`),
    allowance: { forwarded: 1, reads: 1, hints: 1, timeouts: 1 }
  })),
  {
    ...forwarding,
    name: "notices-transfer",
    about: "a follower commits on notices beside a witness, while leadership is transferred and nodes read",
    setup: ledAmong("node n1 n2 n3*"),
    allowance: { forwarded: 1, reads: 1 },
    wishes: ["transfer ? to n2 within 1"]
  },
  {
    ...forwarding,
    name: "notices-growth",
    about: "followers commit on notices while a fourth voter joins and nodes read",
    setup: ledAmong("origins drawn", "node n1 n2 n3", "node n4 joins"),
    allowance: { forwarded: 1, reads: 1 },
    wishes: ["change ? add-voter n4"]
  },
  {
    ...forwarding,
    name: "notices-removal",
    about: "followers commit on notices while one is demoted, the leader is removed and nodes read",
    setup: led,
    allowance: { forwarded: 1, reads: 1 },
    wishes: ["change ? demote n2", "change ? remove n1"]
  }
]
