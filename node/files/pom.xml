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
  <artifactId>mosey-files</artifactId>
  <name>Mosey files</name>
  <description>The mount and the file server, which run as processes of their own.</description>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-policy</artifactId></dependency>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-testkit</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
