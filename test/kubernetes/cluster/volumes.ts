/** Stands in for a provisioner of network volumes: each claim gets a directory, which any machine can mount. */
import { existsSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import type { Api } from "./Api.ts"
import type { Claim, Pod } from "./objects.ts"
import { sh } from "./shell.ts"
import type { View } from "./View.ts"

export interface Mount {
  readonly volume: string
  readonly path: string
}

/** Creates the claim's volume, unless it exists. */
export const provision = async (api: Api, work: string, { metadata, spec }: Claim): Promise<void> => {
  const { name, namespace, uid } = metadata
  const path = join(work, "volumes", `pvc-${uid}`)
  if (existsSync(path)) return
  mkdirSync(path, { recursive: true })
  mkdirSync(join(path, "lost+found"), { mode: 0o700 })
  const { accessModes, resources } = spec
  await api.call("POST", "/api/v1/persistentvolumes", {
    metadata: { name: `pvc-${uid}` },
    spec: { accessModes, capacity: resources.requests, claimRef: { name, namespace, uid }, hostPath: { path } }
  })
}

/** Returns the pod's volumes, after giving them to its `fsGroup`. */
export const prepareMounts = async ({ metadata, spec }: Pod, view: View, work: string) => {
  const mounts = (spec.containers[0].volumeMounts ?? []).flatMap(({ mountPath, name }): ReadonlyArray<Mount> => {
    const claim = spec.volumes?.find((volume) => volume.name === name)?.persistentVolumeClaim?.claimName
    if (claim === undefined) return []
    const volume = view.claims.named(claim, metadata.namespace)?.spec.volumeName
    if (volume === undefined) throw new Error(`the claim ${claim} is not bound`)
    return [{ volume: join(work, "volumes", volume), path: mountPath }]
  })
  const { fsGroup } = spec.securityContext
  const script = `chgrp -R ${fsGroup} "$1"; chmod -R g+rwX "$1"; find "$1" -type d -exec chmod g+s {} +`
  if (fsGroup !== undefined) await Promise.all(mounts.map(({ volume }) => sh(script, volume)))
  return mounts
}
