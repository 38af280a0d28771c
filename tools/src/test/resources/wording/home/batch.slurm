#!/bin/sh
#SBATCH --job-name=fit
#SBATCH --time=01:00:00
#SBATCH --mail-type=END
./fit
