/**
 * Records that a stored map is valid, so that a constructor parses only later changes; see `sortedMap/validation.ts`.
 * Otherwise the first `new State(…)` after a restore, or after many updates with a spread, would parse every row.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { tryOr } from "../../../primitives/resourceErrors.ts"
import { withoutPauses } from "../../../primitives/withoutPauses.ts"
import { leaves } from "../../../sortedMap/btree.ts"
import type { Steps } from "../../../sortedMap/bulkLoad.ts"
import type { Key } from "../../../sortedMap/keyOrder.ts"
import { SortedMap } from "../../../sortedMap/sortedMap.ts"
import { holdsFor, isSmall, type Parser } from "../../../sortedMap/validation.ts"
import { hasCheckedKeyParts, hasCheckedKeys } from "../../ast/schemaAst.ts"
import * as CompiledParsers from "../parsers/compiledParsers.ts"
import { isAmbiguous } from "./ambiguousUnions.ts"

type AnyMap = SortedMap<Key, unknown>

/** A step validates at most 512 rows. It runs the user's checks, which cost more than the comparisons of a sort. */
const leavesPerStep = 16

/** Whether a parser may drop a part of a stored value, for example by selecting another member of a union. */
export const mayDropParts = (ast: SchemaAST.AST): boolean =>
  isAmbiguous(ast) || hasCheckedKeys(ast) || hasCheckedKeyParts(ast)

const guardOf = (ast: SchemaAST.AST): (value: unknown) => boolean =>
  mayDropParts(ast) ? () => false : CompiledParsers.guard(Schema.make(ast))

/** Whether a map is, or is an update of, one that a state has held. Only those are valid for any options. */
export const wasStored = (map: AnyMap): boolean => {
  const valid = SortedMap.validVersionOf(map)
  return valid !== undefined && valid.parser.options === undefined
}

export class ValidMaps {
  private readonly parser: Parser
  private readonly entry: readonly [key: SchemaAST.AST, value: SchemaAST.AST]
  private guards: readonly [(key: unknown) => boolean, (value: unknown) => boolean] | undefined

  constructor(key: SchemaAST.AST, value: SchemaAST.AST) {
    this.entry = [key, value]
    this.parser = { key: SchemaAST.toType(key), value: SchemaAST.toType(value), options: undefined }
  }

  /** Checks all entries of a map that was just decoded or normalized. */
  *check(map: AnyMap): Steps<void> {
    if (isSmall(map)) return
    const [isKey, isValue] = this.guards ??= [guardOf(this.entry[0]), guardOf(this.entry[1])]
    let count = 0
    for (const { keys, values } of leaves(map.root, undefined, false)) {
      if (!tryOr(() => keys.every((key, at) => isKey(key) && isValue(values[at])), false)) return
      if (++count % leavesPerStep === 0) yield "pause"
    }
    SortedMap.markValid(map, this.parser)
  }

  /** Call this if the entries in which `kept` differs from the stored value `before` are normalized and valid. */
  advance(before: unknown, kept: AnyMap): void {
    if (isSmall(kept)) return SortedMap.markValid(kept, this.parser)
    if (!(before instanceof SortedMap) || isSmall(before)) return withoutPauses(this.check(kept))
    const valid = SortedMap.validVersionOf(before)
    if (valid?.root === before.root && holdsFor(valid, this.parser)) SortedMap.markValid(kept, this.parser)
  }
}
