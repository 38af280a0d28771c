/**
 * Benchmarks that measure the built distribution against its performance targets, with baselines
 * from the same machine.
 */
package dev.mosey.bench;
