/** The disks of a scenario's members, on which a test can rehearse a deploy. */
import { Effect, Layer, Stream } from "effect"
import { MemoryStorage } from "effect-raft"
import * as HostedServices from "../../packages/node/src/internal/hostedServices.ts"
import * as Entries from "../../packages/raft/src/Entries.ts"
import * as Rehearse from "../../packages/raft/src/integration/Rehearse.ts"

export class Disks {
  readonly #disks = new Map<string, MemoryStorage.MemoryDisk>()

  /** The storage for one start of a member. Its last process may have been killed with the disk open. */
  layer(id: string) {
    return Layer.suspend(() => {
      const disk = this.#disks.get(id) ?? MemoryStorage.makeDisk()
      this.#disks.set(id, disk)
      MemoryStorage.letGo(disk)
      return MemoryStorage.layerDisk(disk, { latency: Effect.void })
    })
  }

  /** Rehearses on the member's current snapshot and the entries after it, as `Rehearsal.run` does on a directory. */
  rehearse(id: string, before: Rehearse.Layers, after: Rehearse.Layers) {
    return Effect.suspend(() => {
      const { recovered, slabs, snapshot } = this.#disks.get(id) ?? MemoryStorage.makeDisk()
      const index = recovered.snapshot?.index ?? 0
      const entries = slabs
        .filter((slab) => Entries.last(slab) > index)
        .map((slab) => Entries.slice(slab, Math.max(slab.first, index + 1), Entries.last(slab)))
      return Rehearse.run(...HostedServices.rehearsed(before, after), {
        snapshot: recovered.snapshot && { index, bytes: Stream.fromArray(snapshot) },
        entries: Stream.fromArray(entries),
        last: recovered.log.last
      })
    })
  }
}
