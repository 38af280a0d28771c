/**
 * The demo, which runs real workloads on three local nodes through the command-line tools. Start
 * with {@link dev.mosey.demo.Demo}.
 */
package dev.mosey.demo;
