/** Declares a `StorageTest` case with its own disk. */
import { it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export const diskTest = <Disk, E>(
  title: string,
  makeDisk: Effect.Effect<Disk, E, Scope.Scope>,
  body: (disk: Disk) => Effect.fn.Return<void, unknown, Scope.Scope>
): void => it.effect(`${title}`, () => Effect.flatMap(makeDisk, Effect.fnUntraced(body)))
