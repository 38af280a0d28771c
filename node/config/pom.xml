<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-config</artifactId>
  <name>Mosey settings</name>
  <description>The declarations of a node's settings, and the records that hold their values.</description>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-policy</artifactId></dependency>
    <dependency><groupId>com.typesafe</groupId><artifactId>config</artifactId></dependency>
  </dependencies>
</project>
