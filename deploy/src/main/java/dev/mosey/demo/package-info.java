/** The demo, which runs real workloads on three local nodes through the command-line tools. */
package dev.mosey.demo;
