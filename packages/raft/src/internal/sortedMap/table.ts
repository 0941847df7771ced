/**
 * The `Table` class: a `SortedMap` that keeps indexes over its values.
 *
 * Snapshots, hashes and `Equal` see only the map. The indexes depend on nothing but its entries, so a member that
 * rebuilds them agrees with one that has updated them.
 */
import type * as SchemaAST from "effect/SchemaAST"
import * as PackageCopies from "../../shared/PackageCopies.ts"
import { withoutPauses } from "../primitives/withoutPauses.ts"
import * as Btree from "./btree.ts"
import * as BulkLoad from "./bulkLoad.ts"
import { type Key, membershipOf } from "./keyOrder.ts"
import { type Constraint, type KeySchema, schemaOf, SortedMap, withCopies } from "./sortedMap.ts"
import { build, type Index, move, type Position, positionsOf, type Tree } from "./tableIndex.ts"

/** Removing one row costs about as much as copying this many. */
const removalCost = 24

type Indexed<K> = ReadonlyArray<{ readonly index: Index; readonly tree: Tree<K> }>

/** An immutable `SortedMap` with indexes. `I` has the key type of each index, and `U` names the unique ones. */
export class Table<K extends Key, out V, out I, out U = never> extends SortedMap<K, V> {
  static {
    PackageCopies.shareClass(this, "Table")
  }

  declare readonly "~indexes": readonly [I, U]
  /** @internal */
  readonly indexes: ReadonlyArray<Index>
  /** Built on first use, because a schema also creates tables of encoded rows. */
  #indexed: Indexed<K> | undefined

  /** @internal */
  constructor(root: Btree.Node<K, V>, indexes: ReadonlyArray<Index>, indexed?: Indexed<K>, source?: object) {
    super(root, source)
    this.indexes = indexes
    this.#indexed = indexed
  }

  /**
   * Returns a new table with the same rows, apart from `copies`; see `withCopies`. It visits no other row.
   *
   * @internal
   */
  static of<K extends Key, V, I, U>(
    map: SortedMap<K, V>,
    indexes: ReadonlyArray<Index>,
    copies: ReadonlyArray<readonly [K, V]> = []
  ): Table<K, V, I, U> {
    // The private field of a table from another copy of this package is inaccessible.
    const isReusable = map instanceof Table && #indexed in map && map.indexes === indexes
    const { root } = copies.length === 0 ? map : withCopies(map, copies)
    return new Table(root, indexes, isReusable ? map.#indexed && map.#indexedWith(copies) : undefined, map)
  }

  /** @internal */
  *buildIndexes(): BulkLoad.Steps<Indexed<K>> {
    const built = []
    for (const index of this.indexes) built.push({ index, tree: yield* build(index, this) })
    return this.#indexed = built
  }

  /** @internal */
  indexed(): Indexed<K> {
    return this.#indexed ?? withoutPauses(this.buildIndexes())
  }

  /**
   * Returns the tree of one index. If no handler has used the indexes yet, it builds a temporary tree in steps.
   *
   * @internal
   */
  static *treeOf<K extends Key, V, I, U>(table: Table<K, V, I, U>, index: Index): BulkLoad.Steps<Tree<K>> {
    const indexed = #indexed in table ? table.#indexed : undefined
    return indexed?.find((each) => each.index === index)?.tree ?? (yield* build(index, table))
  }

  /** @internal */
  with(key: K, row: V): Table<K, V, I, U> {
    // The index functions run even before the first use, so that they throw at the same call on every member.
    return this.#update(Btree.set(this.root, key, row), key, this.indexes.map((index) => positionsOf(index, key, row)))
  }

  /** A schema never fails because of an index function. If one throws, it throws again on the table's next use. */
  #indexedWith(entries: ReadonlyArray<readonly [K, V]>): Indexed<K> | undefined {
    try {
      return entries.reduce<Table<K, V, I, U>>((table, [key, row]) => table.with(key, row), this).#indexed
    } catch {
      return undefined
    }
  }

  /** @internal */
  without(key: K): Table<K, V, I, U> {
    return this.#update(Btree.remove(this.root, key), key, [])
  }

  #update(root: Btree.Node<K, V>, key: K, positions: ReadonlyArray<ReadonlyArray<Position>>): Table<K, V, I, U> {
    if (root === this.root) return this
    const old = root.size > this.size || this.#indexed === undefined ? undefined : Btree.find(this.root, key)
    const indexed = this.#indexed?.map(({ index, tree }, at) => ({
      index,
      tree: move(index, tree, key, old ? positionsOf(index, old[0], old[1]) : [], positions[at] ?? [])
    }))
    return new Table(root, this.indexes, indexed, this)
  }

  /**
   * Removes the rows with these distinct keys. That never takes longer than one scan of the table.
   *
   * @internal
   */
  withoutAll(keys: ReadonlyArray<K>): Table<K, V, I, U> {
    if (keys.length * removalCost <= this.size) {
      return keys.reduce<Table<K, V, I, U>>((rest, key) => rest.without(key), this)
    }
    if (keys.length === this.size) return new Table(new Btree.Leaf<K, V>([], []), this.indexes)
    const isRemoved = membershipOf(keys)
    // The lookups take most of the time. The index that has supplied the keys starts with them, and needs none.
    const restOf = ({ isMultiKey }: Index, tree: Tree<K>) => {
      if (isMultiKey) return BulkLoad.filter(tree, (_, key) => !isRemoved(key))
      let removed = 0
      return BulkLoad.filter(tree, (_, key) => {
        const isKept = removed === keys.length || (key !== keys[removed] && !isRemoved(key))
        if (!isKept) removed++
        return isKept
      })
    }
    return new Table(
      BulkLoad.filter(this.root, (key) => !isRemoved(key)),
      this.indexes,
      this.#indexed?.map(({ index, tree }) => ({ index, tree: restOf(index, tree) })),
      this
    )
  }
}

const annotation = "effect-raft/indexes"

/** The indexes of a table's schema; undefined for any other schema. */
export const indexesOf = ({ annotations }: SchemaAST.AST): ReadonlyArray<Index> | undefined => {
  const found = annotations?.[annotation]
  return Array.isArray(found) ? found : undefined
}

/** Apart from one annotation, it is the schema of a `SortedMap`, so an index changes no fingerprint. */
export const schema = <K extends KeySchema, V extends Constraint, I, U>(
  key: K,
  row: V,
  indexes: ReadonlyArray<Index>
) =>
  schemaOf<Table<K["Type"], V["Type"], I, U>, Table<K["Encoded"], V["Encoded"], I, U>, K, V>(key, row, {
    is: (value) => value instanceof Table,
    of: (map, copies) => Table.of(map, indexes, copies),
    annotations: { expected: "Table", [annotation]: indexes }
  })
