/**
 * Benchmarks that measure the built distribution against its performance targets, with baselines
 * from the same machine. Start with {@link dev.mosey.bench.Bench}.
 */
package dev.mosey.bench;
