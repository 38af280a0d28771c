package dev.mosey.protocol.api;

import com.fasterxml.jackson.annotation.JsonInclude;

/**
 * The use of one GPU. A value that the driver does not report is null.
 *
 * @param index the number by which the vendor's tools list the GPU
 * @param occupied true if other programs use so much of the GPU that Mosey does not assign it
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record GpuView(
    int index, Long loadPercent, Long memoryUsedMb, Long memoryTotalMb, boolean occupied) {}
